/** Decodes container output as the engine sends it. */

/** `stream` is 1 for stdout and 2 for stderr. A TTY merges both into stream 0. */
export interface OutputChunk {
  stream: number;
  text: string;
}

/** The engine's own errors, such as that the container of an exited Swarm task is gone. */
const ENGINE_STREAM = 3;

/** Demultiplexes a response. Without a TTY, each frame has an 8-byte header with the stream and the length. */
export async function* readOutputChunks(
  response: Iterable<Buffer> | NodeJS.ReadableStream,
): AsyncGenerator<OutputChunk> {
  // A multi-byte character can span two frames.
  const decoders = [0, 1, 2].map(() => new TextDecoder());
  const decode = (stream: number, data: Buffer) => {
    return { stream, text: decoders[stream].decode(data, { stream: true }) };
  };
  let rest = Buffer.alloc(0);
  let hasTerminal: boolean | undefined;
  for await (const part of response as AsyncIterable<Buffer>) {
    hasTerminal ??= part[0] > ENGINE_STREAM;
    if (hasTerminal) yield decode(0, part);
    else rest = Buffer.concat([rest, part]);
    while (rest.length >= 8) {
      const end = 8 + rest.readUInt32BE(4);
      if (rest.length < end) break;
      if (rest[0] !== ENGINE_STREAM) yield decode(rest[0], rest.subarray(8, end));
      rest = rest.subarray(end);
    }
  }
}

/**
 * Splits text at line feeds only. Node's readline also splits at U+2028, which JSON does not escape, and at carriage
 * returns, which programs use to overwrite a line in a terminal.
 */
export class Lines {
  private rest = "";

  constructor(private readonly onLine: (line: string) => void) {}

  /** Whether the last line has no line feed yet. */
  get hasPartialLine(): boolean {
    return this.rest !== "";
  }

  take(text: string): void {
    const lines = (this.rest + text).split("\n");
    this.rest = lines.pop()!;
    for (const line of lines) this.onLine(line.replace(/\r$/, ""));
  }

  /** Emits the last line if it has no line feed. */
  end(): void {
    if (this.hasPartialLine) this.take("\n");
  }
}
