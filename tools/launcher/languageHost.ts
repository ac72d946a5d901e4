// Compiled offline CLIs in the user's cache start the language host at this path.
import "../offline/languageHost";
