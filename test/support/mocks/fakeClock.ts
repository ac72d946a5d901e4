/** A clock for tests of code that waits. It jumps to the next timer, and stands still while there is none. */
import timers from "node:timers";
import timersPromises from "node:timers/promises";

function sleep<T>(ms?: number, value?: T, { signal }: { signal?: AbortSignal } = {}): Promise<T> {
  return new Promise((resolve, reject) => {
    const abort = () => {
      clearTimeout(timer);
      reject(Object.assign(new Error("The operation was aborted"), { name: "AbortError" }));
    };
    const timer = setTimeout(() => {
      signal?.removeEventListener("abort", abort);
      resolve(value as T);
    }, ms);
    if (signal?.aborted) abort();
    else signal?.addEventListener("abort", abort);
  });
}

function abortAfter(ms: number): AbortSignal {
  const controller = new AbortController();
  setTimeout(() => controller.abort(new Error("timed out")), ms);
  return controller.signal;
}

/**
 * Gives each test of the file that clock. Waits then take no real time, and a slow machine misses no deadline. The clock
 * does not wait for I/O, so nothing may poll while another task does I/O.
 */
export function useFakeClock(): void {
  let stop: () => void;
  beforeEach(() => {
    jest.useFakeTimers({ doNotFake: ["nextTick", "queueMicrotask", "setImmediate"] });
    // Jest replaces only the global functions.
    const spies = [
      jest.spyOn(timersPromises, "setTimeout").mockImplementation(sleep),
      jest.spyOn(AbortSignal, "timeout").mockImplementation(abortAfter),
    ];
    let isStopped = false;
    const advance = () => {
      if (isStopped) return;
      if (jest.getTimerCount() === 0) {
        timers.setTimeout(advance, 1);
        return;
      }
      jest.advanceTimersToNextTimer();
      timers.setImmediate(advance);
    };
    advance();
    stop = () => {
      isStopped = true;
      for (const spy of spies) spy.mockRestore();
      jest.useRealTimers();
    };
  });
  afterEach(() => stop());
}
