import { MAX_BROKER_ID, type Racks } from '../model.ts';
import { invalid } from '../words.ts';
import { Paste } from './paste.ts';

/**
 * Matches a broker's line in the output of `kafka-broker-api-versions`. The arrow tells it from log lines,
 * which name brokers in the same way.
 */
const API_VERSIONS = /:\d+\s+\(id:\s*(\d+)\s+rack:\s*(.*?)(?:\s+isFenced:\s*(true|false))?\)\s*->/;
const ENDPOINT = /^\s*(\d+)\s+\S+\s+\d+\s+(.*?)\s+(unfenced|fenced)\s+broker\s*$/;
const ENDPOINTS_HEADER = /^\s*ID\s+HOST\s+PORT\s+RACK\b/m;
/** One of the APIs between a broker's parentheses, such as `Produce(0): 0 to 9`. */
const API = /^\s*\w+\(\d+\): /;

/** The brokers that a tool lists. */
export interface BrokerList {
  readonly source: string;
  readonly live: readonly number[];
  /** The live brokers for which the tool has printed an error in place of their APIs. */
  readonly failed?: readonly number[];
  /** The rack of every listed broker, including the fenced ones. */
  readonly racks: Racks;
}

/**
 * Reads the output of `kafka-broker-api-versions` or `kafka-cluster list-endpoints`.
 * @throws EvenkeelError `invalid_argument`
 */
export function readBrokers(text: string, source: string): BrokerList {
  const paste = new Paste(text, source);
  const isTable = ENDPOINTS_HEADER.test(paste.text);
  const live = new Set<number>();
  const racks = new Map<number, string | null>();
  const failed: number[] = [];
  let isAmongApis = false;
  for (const { line, place } of paste.lines()) {
    if (API.test(line)) isAmongApis = true;
    else if (line.trim() === ')') isAmongApis = false;
    const [, digits, name = '', state] = API_VERSIONS.exec(line) ?? ENDPOINT.exec(line) ?? [];
    if (digits === undefined) {
      if (isTable && /^\s*\d+(?:\s|$)/.test(line)) throw unreadRow(line, place);
      continue;
    }
    const id = Number(digits);
    const rack = name === 'null' || name === '' ? null : name;
    if (id > MAX_BROKER_ID) throw invalid(`${place}: a broker id is at most ${MAX_BROKER_ID}`);
    if (racks.has(id) && racks.get(id) !== rack)
      throw invalid(`${place}: broker ${id} is listed with two racks`);
    racks.set(id, rack);
    if (state !== 'true' && state !== 'fenced') live.add(id);
    if (/\)\s*->\s*ERROR\b/.test(line)) failed.push(id);
  }
  if (racks.size === 0)
    throw paste.unrecognised('the output of kafka-broker-api-versions or kafka-cluster list-endpoints');
  if (isAmongApis)
    throw invalid(`${source} is cut: it ends among the APIs of a broker, so more brokers may be missing`);
  return { source, live: [...live], racks, ...(failed.length > 0 && { failed }) };
}

function unreadRow(line: string, place: string): Error {
  return /\scontroller\s*$/.test(line)
    ? invalid(`${place} lists a controller: run list-endpoints with --bootstrap-server`)
    : invalid(`${place} is cut: a row needs ID, HOST, PORT, RACK, STATE and ENDPOINT_TYPE`);
}
