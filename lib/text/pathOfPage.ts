import { join, relative } from "node:path";

/** A page of the manual, relative to the working directory. The package includes these pages, so messages can name them. */
export const pathOfPage = (
  name:
    "pulumi" | "reference" | "swarm" | "switching" | "troubleshooting" | "upgrading" | "your-app",
): string => relative("", join(__dirname, "../../docs", `${name}.md`));
