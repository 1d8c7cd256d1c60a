import type { BrokerVitals } from '../node/index.ts';
import { bytesText } from '../platform/text/byte-sizes.ts';
import { firstLines } from '../platform/text/lists.ts';
import { fact } from './facts.ts';
import type { Finding } from './check.ts';

const MAX_NAMED = 5;
const ADVICE = 'enlarge the disk, or delete records by a lower --max-shard-size or --keep-dropped';
const FULL_ADVICE = 'A full broker hands its leaderships to copies in sync that have room';

export function fullBrokers(vitals: readonly BrokerVitals[] = []): Set<string> {
  return new Set(vitals.flatMap(({ broker, diskSpace }) => (diskSpace === 'full' ? broker : [])));
}

/** Returns the check of the brokers' disk space. It is listed only while a broker is short of space. */
export function spaceChecks(vitals: readonly BrokerVitals[] = []): Finding[] {
  const short = [
    ...vitals.filter(({ diskSpace }) => diskSpace === 'full'),
    ...vitals.filter(({ diskSpace }) => diskSpace === 'low'),
  ];
  if (short.length === 0) return [];
  const lines = short.map(({ broker, diskSpace, freeBytes = 0 }) =>
    diskSpace === 'full'
      ? `the disk of ${broker} is full, so it refuses appends`
      : `${broker} still takes appends, but is short of disk space, with ${bytesText(freeBytes)} left for new copies beyond its reserve and its --keep-free`,
  );
  const advice = fullBrokers(short).size === 0 ? ADVICE : `${ADVICE}. ${FULL_ADVICE}`;
  return [
    {
      name: 'space',
      ok: false,
      detail: `${firstLines(lines, MAX_NAMED).join('; ')}: ${advice}`,
      facts: short.map(({ broker, diskSpace, freeBytes = 0 }) =>
        diskSpace === 'full'
          ? fact('broker_disk_full', { broker })
          : fact('broker_disk_low', { broker, freeBytes }),
      ),
    },
  ];
}
