import { delimiter } from "node:path";

/** A PATH on which Pulumi finds the provider `other`. */
export const withOtherProvider = (path = process.env.PATH) => [path, __dirname].join(delimiter);

/**
 * A statement for a program that declares a resource of this provider. With the variable OTHER_TEXT, the resource has a change.
 *
 * @param file gets a line for each operation
 */
export const declareOther = (file: string, name = "record") =>
  `new (require("@pulumi/pulumi").CustomResource)("other:index:Record", "${name}", ` +
  `{ file: ${JSON.stringify(file)}, text: process.env.OTHER_TEXT ?? "" });\n`;
