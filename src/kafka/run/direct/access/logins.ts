// Chooses the settings for each new connection, since passwords and certificates are renewed on disk while a run goes on.
// A changed file may be half-written, or ahead of the brokers, so the last settings that worked stand in if it fails.
// The brokers may be ahead of the file too, or their identity provider may be down. So a refusal of a login that has worked before
// counts as an outage, which the command outlasts for a while. A refusal of the first login is final.
import { EvenkeelError } from '../../../../errors.ts';
import type { ClientOptions } from '../../client.ts';
import { NoResponse } from '../outcomes.ts';
import { readAccess, type Access } from './access.ts';
import { Files } from './files.ts';
import { LoginFailure } from './oauthbearer.ts';

/** Some clusters lock an account after many refusals, so a broker sees the same refused credentials only this often, ms. */
const REFUSED_PAUSE_MS = 60_000;
/** No other settings help with a broker that is silent, and trying them would double the wait. */
const SILENCE = /timed out/;

export type LoginOptions = Pick<ClientOptions, 'commandConfig' | 'clock' | 'note'>;

/** What the files held at one moment. */
interface Version {
  readonly files: Files;
  /** It is `null` if the files could not be used. */
  readonly access: Access | null;
}

export class Logins {
  readonly #options: LoginOptions;
  #newest: Version;
  #reading: Promise<Version> | null = null;
  /** The settings that have last worked, or else the first. */
  #proven: Access;
  #noted: Version | null = null;
  /** The brokers that have accepted a login. */
  readonly #accepting = new Set<string>();
  readonly #refusals = new Map<string, { version: Version; untilMs: number; failure: LoginFailure }>();

  private constructor(options: LoginOptions, files: Files, access: Access) {
    this.#options = options;
    this.#newest = { files, access };
    this.#proven = access;
  }

  /** @throws EvenkeelError `invalid_argument`, `limit_exceeded` or `not_found` if it cannot use `--command-config` */
  static async read(options: LoginOptions): Promise<Logins> {
    const files = new Files();
    return new Logins(options, files, await readAccess(options.commandConfig, options.clock, files));
  }

  /**
   * Calls `open` with the settings for a new connection to this broker.
   * @throws NoResponse
   */
  async connect<T>(broker: string, open: (access: Access) => Promise<T>): Promise<T> {
    const { clock } = this.#options;
    const version = await (this.#reading ??= this.#readAgain().finally(() => (this.#reading = null)));
    const refusal = this.#refusals.get(broker);
    if (refusal?.version === version && clock.now() < refusal.untilMs) throw refusal.failure;
    try {
      const connection = await this.#openWith(version, open);
      this.#accepting.add(broker);
      this.#refusals.delete(broker);
      return connection;
    } catch (error) {
      // While one broker refuses what it has accepted, the command also turns to addresses that it has not needed before.
      const hasWorked = this.#accepting.has(broker) || this.#refusals.size > 0;
      if (!isRefusal(error) || !hasWorked) throw error;
      const failure = new LoginFailure(
        'connection',
        `${error.message.replace(/\.$/, '')}. The login has worked before. If its credentials have changed, put the new ones into --command-config`,
      );
      this.#refusals.set(broker, { version, untilMs: clock.now() + REFUSED_PAUSE_MS, failure });
      throw failure;
    }
  }

  async #openWith<T>(version: Version, open: (access: Access) => Promise<T>): Promise<T> {
    const [{ access }, proven] = [version, this.#proven];
    if (access === null || access === proven) return open(proven);
    try {
      const connection = await open(access);
      if (version === this.#newest) this.#proven = access;
      return connection;
    } catch (error) {
      if (!(error instanceof NoResponse) || SILENCE.test(error.message)) throw error;
      const connection = await open(proven).catch((second: unknown) => {
        // A refusal must come out, whichever settings got it, so that the next try keeps its distance.
        throw isRefusal(second) && error.stage !== 'login' ? second : error;
      });
      this.#noteUnusable(version, error.message);
      return connection;
    }
  }

  async #readAgain(): Promise<Version> {
    if (!(await this.#newest.files.haveChanged())) return this.#newest;
    const files = new Files(this.#newest.files);
    let problem = 'security.protocol is no longer the same';
    const access = await readAccess(this.#options.commandConfig, this.#options.clock, files).catch(
      (error: unknown) => {
        if (!(error instanceof EvenkeelError)) throw error;
        problem = error.message;
        return null;
      },
    );
    // An empty file is valid, and would turn off TLS and the login.
    this.#newest = { files, access: access?.protocol === this.#proven.protocol ? access : null };
    if (this.#newest.access === null) this.#noteUnusable(this.#newest, problem);
    return this.#newest;
  }

  #noteUnusable(version: Version, problem: string): void {
    if (this.#noted === version) return;
    this.#noted = version;
    this.#options.note(
      `--command-config or one of its files has changed, and does not work: ${problem.replace(/\.$/, '')}. The command goes on with the earlier settings`,
    );
  }
}

function isRefusal(error: unknown): error is NoResponse {
  return error instanceof NoResponse && error.stage === 'login';
}
