import { partitionsOf, type Listing } from '../model.ts';
import { invalid } from '../words.ts';
import { isDescribe, readDescribe } from './describe.ts';
import { isKcatJson, isKcatText, readKcatJson, readKcatText } from './kcat.ts';
import { Paste } from './paste.ts';
import { isReassignment, readReassignment } from './reassignment.ts';

const BROKERS = /\(id: \d+ rack: .*\) ->|\bENDPOINT_TYPE\b/;
const RPK = /^\s*(?:\S+[ \t]+){0,2}PARTITION[ \t]+LEADER\b.*\bREPLICA|"log_start_offset"/m;

/** Names the kind of a text and the option that takes it, if the text is the output of one of Kafka's tools. */
export function nameToolOutput(paste: Paste): string | null {
  if (paste.text.includes('"logDirs"')) return 'log directories: it is for --log-dirs';
  if (BROKERS.test(paste.text)) return 'brokers: it is for --brokers';
  const hasTopics = [isDescribe, isKcatText, isKcatJson, isReassignment].some((matches) => matches(paste));
  return hasTopics ? 'topics: it is for --topics' : null;
}

/**
 * Reads a listing of topics, and detects its format from the content.
 * @param source The file's name, as messages show it.
 * @param options.mayBeMoving Whether a partition in flight is accepted, and counted at its target.
 * @param options.mayHaveFlaws Whether a partition with a `flaw` is accepted.
 * @throws EvenkeelError `invalid_argument` if the listing is cut, shows a reassignment in flight or hides the
 * order of replicas
 */
export function readTopics(
  text: string,
  source: string,
  { mayBeMoving = false, mayHaveFlaws = false } = {},
): Listing {
  const listing = readAnyFormat(new Paste(text, source), mayBeMoving);
  for (const { flaw } of mayHaveFlaws ? [] : partitionsOf(listing.topics))
    if (flaw !== undefined) throw invalid(flaw);
  return listing;
}

function readAnyFormat(paste: Paste, mayBeMoving: boolean): Listing {
  const { source } = paste;
  if (isDescribe(paste)) return readDescribe(paste, mayBeMoving);
  if (isKcatText(paste)) return readKcatText(paste);
  if (RPK.test(paste.text)) {
    throw invalid(
      `${source} is output of rpk, which sorts the replicas and so hides the preferred leader. Use kafka-topics --describe or kcat -L`,
    );
  }
  if (paste.text.includes('"logDirs"') || BROKERS.test(paste.text))
    throw invalid(
      `${source} lists brokers or log directories, not topics: it is for --brokers or --log-dirs`,
    );
  if (isKcatJson(paste)) return readKcatJson(paste);
  if (isReassignment(paste)) return readReassignment(paste);
  throw paste.unrecognised(
    'the output of kafka-topics --describe, kafka-reassign-partitions --generate or kcat -L, nor reassignment JSON',
  );
}
