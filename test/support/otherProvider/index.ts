import { delimiter } from "node:path";

/** A PATH on which Pulumi finds the provider `other`. */
export const withOtherProvider = (path = process.env.PATH) => [path, __dirname].join(delimiter);

/**
 * Builds a program statement that declares a resource of this provider. Setting OTHER_TEXT changes the resource.
 *
 * @param file the provider logs each operation to this file
 */
export const declareOther = (file: string, name = "record") =>
  `new (require("@pulumi/pulumi").CustomResource)("other:index:Record", "${name}", ` +
  `{ file: ${JSON.stringify(file)}, text: process.env.OTHER_TEXT ?? "" });\n`;
