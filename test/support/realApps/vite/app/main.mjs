// The version is part of the bundle, so each release has a script with another name.
import version from "./version?raw";

globalThis.document.title = version;
