// The sentences of a node are written for the command line, and stored in the log. Here they get the reader's words.
import { EVENTS } from '../../../placement/model/index.ts';

/** The codes that stand in sentences. Any other word with an underscore is somebody's name. */
const CODES: Readonly<Record<string, string>> = {
  only_copy_unavailable: 'whose only copy is down',
  no_live_broker: 'without a live broker',
  no_room: 'without room',
  too_few_in_sync: 'with too few copies in sync',
  brokers_unheard: 'whose brokers are not heard',
};

const WORKER_LABEL = String.raw`evenkeel/worker/(?:stream:)?([\w./:-]+)=(\d+)`;

/** The cause of a layout, such as `broker_down`. */
const CAUSE = new RegExp(String.raw`(?<![\w:/.-])(?:${Object.keys(EVENTS).join('|')})(?![\w/-])`, 'g');

const REWRITES: readonly (readonly [RegExp, (match: string, ...groups: string[]) => string])[] = [
  [/ \(objective \w+\)/g, () => ''],
  [
    new RegExp(`lacks the label ${WORKER_LABEL}`, 'g'),
    (_, name, shards) => `is not a worker of ${name} with ${shards} shards`,
  ],
  [
    new RegExp(`(?:the labels? )?${WORKER_LABEL}`, 'g'),
    (_, name, shards) => `worker of ${name} (${shards} shards)`,
  ],
  [/(?<=\d )[a-z]+(?:_[a-z]+)+\b/g, (code) => (Object.hasOwn(CODES, code) ? CODES[code]! : code)],
  [CAUSE, (code) => code.replaceAll('_', ' ')],
  // A broker without a zone is a zone of its own.
  [/([\w.-]+)( \([^()]*), zone \1\)/g, (_, id, rest) => `${id}${rest})`],
];

export function plainWords(sentence: string): string {
  return REWRITES.reduce((text, [pattern, rewrite]) => text.replace(pattern, rewrite), sentence);
}

/** Text from right to left, with the numbers and marks that belong to it. */
const RIGHT_TO_LEFT = /([\u0590-\u08ff](?:[\u0590-\u08ff\d\s!?.,-]*[\u0590-\u08ff\d!?.])?)/;

/** Splits a text so that every second part runs from right to left. */
export function splitByDirection(text: string): string[] {
  return text.split(RIGHT_TO_LEFT);
}
