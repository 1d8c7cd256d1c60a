import { fstatSync, fsyncSync, writeSync } from 'node:fs';

const STANDARD_OUTPUT = 1;

/** The standard output of a command. */
export interface StandardOutput {
  /** Writes all of the text, or reports the failure. */
  write(text: string | Uint8Array): void;
  /** Resolves once all output has left this process; a regular file is then on disk. */
  flush(): Promise<void>;
}

/**
 * Opens this process's standard output.
 *
 * @param onFirstFailure - called with the system's error code (`EPIPE`, `ENOSPC`) when the first write fails: a command with
 * incomplete output must not succeed.
 */
export function openStandardOutput(onFirstFailure: (code: string) => void): StandardOutput {
  let hasFailed = false;
  const onFailure = (code: string): void => {
    if (hasFailed) return;
    hasFailed = true;
    onFirstFailure(code);
  };
  const stat = fstatSync(STANDARD_OUTPUT);
  const isFile = stat.isFile() || (stat.isCharacterDevice() && !process.stdout.isTTY);
  return isFile ? fileOutput(onFailure, stat.isFile()) : streamOutput(onFailure);
}

/** Writes to a file in a loop: `process.stdout` writes a chunk once and ignores how much of it the disk took. */
function fileOutput(onFailure: (code: string) => void, isRegular: boolean): StandardOutput {
  const attempt = (run: () => void): void => {
    try {
      run();
    } catch (error) {
      onFailure(codeOf(error));
    }
  };
  return {
    write(text) {
      attempt(() => {
        let rest: Uint8Array = Buffer.from(text);
        while (rest.length > 0) rest = rest.subarray(writeSync(STANDARD_OUTPUT, rest));
      });
    },
    flush: async () => {
      // Some file systems report a full disk only now (delayed allocation, NFS).
      if (isRegular) attempt(() => fsyncSync(STANDARD_OUTPUT));
    },
  };
}

function streamOutput(onFailure: (code: string) => void): StandardOutput {
  process.stdout.on('error', (error) => onFailure(codeOf(error)));
  return {
    write: (text) => void process.stdout.write(text),
    flush: () =>
      new Promise((resolve) => {
        process.stdout.write('', (error) => {
          if (error) onFailure(codeOf(process.stdout.errored ?? error));
          resolve();
        });
      }),
  };
}

function codeOf(error: unknown): string {
  return error instanceof Error && 'code' in error ? String(error.code) : String(error);
}
