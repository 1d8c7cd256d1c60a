import { setTimeout as sleep } from 'node:timers/promises';
import { Dice } from '../support/fuzz/dice.ts';
import { ShardClient } from './client.ts';
import { HealthLog } from './health-log.ts';
import { Ledger } from './ledger.ts';
import { Load } from './load.ts';
import { Rig } from './rig.ts';

/** Makes the random numbers of neighbouring seeds differ. */
const GOLDEN = 0x9e37_79b1;
const MAX_CALM_MS = 1_500;
const HEALTHY_BOUND_MS = 60_000;
/** How long `cluster health` may stay green while a shard takes no write. */
const SILENCE_BOUND_MS = 15_000;
const LINES_SAID = 12;

/** What a fault may use. */
export interface Round {
  readonly rig: Rig;
  readonly load: Load;
  readonly ledger: Ledger;
  readonly health: HealthLog;
  readonly dice: Dice;
  /** Reports a broken guarantee. */
  readonly fail: (text: string) => void;
  /** Adds a choice of the seed to the report. */
  readonly note: (text: string) => void;
}

export interface Fault {
  readonly name: string;
  /** Injects the fault and heals it. When it returns, every broker runs and every link works. */
  play(round: Round): Promise<void>;
}

export interface Report {
  readonly failures: readonly string[];
  readonly notes: readonly string[];
  readonly acknowledged: number;
  readonly longestGapMs: number;
  readonly longestSilenceMs: number;
  /** The output of the processes, if something failed. */
  readonly said: string;
}

/**
 * Plays one round: starts a load, injects the fault at a random moment, and checks all records at the end.
 */
export async function playRound(fault: Fault, seed: number): Promise<Report> {
  const failures: string[] = [];
  const notes: string[] = [];
  const fail = (text: string): void => void failures.push(text);
  const dice = new Dice(Math.imul(seed, GOLDEN));
  const rig = await Rig.start().catch((error: unknown) => error);
  if (!(rig instanceof Rig)) return notStarted(rig);
  const ledger = new Ledger(fail);
  const client = new ShardClient(rig.cluster);
  const load = new Load({ client, ledger, shards: rig.shards, seed: dice.below(2 ** 31), fail });
  const health = new HealthLog(rig.cluster, () => load.unservedMs);
  try {
    load.start();
    await load.progress(3);
    await sleep(dice.below(MAX_CALM_MS));
    await fault.play({ rig, load, ledger, health, dice, fail, note: (text) => void notes.push(text) });
    await load.progress(3);
    await rig.inSync();
    await load.stop();
    await load.verify();
    await health.isHealthyAgain(HEALTHY_BOUND_MS);
    await rig.cluster.sameHash();
  } catch (error) {
    fail(error instanceof Error ? error.message : String(error));
  } finally {
    await load.stop();
    await health.stop();
    client.close();
    await rig.stop();
  }
  const { longestSilenceMs } = health;
  if (longestSilenceMs > SILENCE_BOUND_MS)
    fail(`health was green for ${Math.round(longestSilenceMs)} ms in which a shard took no write`);
  const said = failures.length === 0 ? '' : rig.said(LINES_SAID);
  return {
    failures,
    notes,
    acknowledged: ledger.total,
    longestGapMs: load.longestGapMs,
    longestSilenceMs,
    said,
  };
}

function notStarted(error: unknown): Report {
  const failure = `the cluster did not start: ${error instanceof Error ? error.message : String(error)}`;
  return { failures: [failure], notes: [], acknowledged: 0, longestGapMs: 0, longestSilenceMs: 0, said: '' };
}
