import { compareStrings, isServing } from '../../placement/model/index.ts';
import type { BrokerVitals } from '../node/index.ts';
import { counted } from '../platform/text/counted.ts';
import { firstLines } from '../platform/text/lists.ts';
import type { StateView } from '../state/index.ts';
import { durationText } from '../views/duration.ts';
import { fact, type Fact } from './facts.ts';
import type { Finding } from './check.ts';

/** An alarm is overdue once it has been waiting or running for this long, ms. */
const OVERDUE_MS = 60_000;
const MAX_LINES = 5;

/**
 * Returns the check `alarms`, if a worker has something to say. It fails while an alarm is overdue. Alarms that throw are only
 * named, because one customer's broken webhook must not fail the health of a cluster for days.
 */
export function alarmChecks({ brokers }: StateView, vitals: readonly BrokerVitals[] = []): Finding[] {
  const overdue: [Fact, string][] = [];
  const failed: [Fact, string][] = [];
  for (const { broker, alarms } of vitals.toSorted((a, b) => compareStrings(a.broker, b.broker))) {
    const { late, failing } = (isServing(brokers.get(broker)) ? alarms : undefined) ?? {};
    if (late !== undefined && late.forMs >= OVERDUE_MS)
      overdue.push([
        fact('alarm_overdue', { broker, ...late }),
        `the alarm of the key ${late.key} is ${durationText(late.forMs)} overdue on ${broker}: read its log`,
      ]);
    if (failing !== undefined)
      failed.push([
        fact('alarms_fail', { broker, alarms: failing.count, ...failing }),
        `${broker} has ${counted(failing.count, 'failing alarm')}, such as that of the key ${failing.key}: ${failing.error}`,
      ]);
  }
  const found = [...overdue, ...failed];
  if (found.length === 0) return [];
  const detail = firstLines(
    found.map(([, text]) => text),
    MAX_LINES,
  ).join('; ');
  return [{ name: 'alarms', ok: overdue.length === 0, detail, facts: found.map(([each]) => each) }];
}
