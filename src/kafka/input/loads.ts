import { CsvError, parse } from 'csv-parse/sync';
import { MAX_LOAD } from '../../../placement/model/index.ts';
import { quote } from '../../command/names.ts';
import { refuseCodeBlock } from '../../platform/encoding/code-block.ts';
import { nameOf, type Loads } from '../model.ts';
import { invalid } from '../words.ts';
import { Paste } from './paste.ts';
import { nameToolOutput } from './topics.ts';

const DELIMITERS = [',', ';', '\t', '|'];
/** How many rows are read to guess the delimiter. */
const SAMPLED_ROWS = 50;
/** A spreadsheet may write partition 12 as `12.00` or `1,20E+01`. */
const PARTITION = /^\d+(?:[.,]0+|(?:[.,]\d+)?e\+\d+)?$/i;
/** The pattern of a number, for each decimal mark. The other mark may group thousands. */
const NUMBERS = {
  '.': /^\+?(?:[1-9]\d{0,2}(?:,\d{3})+|\d+|(?=\.\d))(?:\.\d*)?(?:e[+-]?\d+)?$/i,
  ',': /^\+?(?:[1-9]\d{0,2}(?:\.\d{3})+|\d+|(?=,\d))(?:,\d*)?(?:e[+-]?\d+)?$/i,
};
type Mark = keyof typeof NUMBERS;

interface Line {
  readonly cells: readonly string[];
  /** Where the row is in the file, for messages, such as `load.csv, line 3`. */
  readonly place: string;
}

interface Columns {
  readonly topic: number;
  readonly partition: number;
  readonly rate: number;
  /** The number of columns. A row with a filled cell beyond them is refused. */
  readonly width: number;
}

interface Entry {
  readonly name: string;
  readonly rate: string;
  readonly place: string;
}

/**
 * Reads CSV with a topic, a partition and a rate in each row, as spreadsheets save it. A header may put the columns in
 * any order. A partition with an empty rate is left out.
 * @throws EvenkeelError `invalid_argument`, with the line
 */
export function readLoads(text: string, source: string): Loads {
  refuseCodeBlock(text, source);
  const kind = text.trim() === '' ? null : nameToolOutput(new Paste(text, source));
  if (kind !== null)
    throw invalid(`${source} is a listing of ${kind}. --load takes CSV with rows such as orders,0,1500`);
  const scores = DELIMITERS.map((each) => parseLines(text, source, each, SAMPLED_ROWS).filter(isData).length);
  const delimiter = DELIMITERS[scores.indexOf(Math.max(...scores))]!;
  const entries = extractEntries(parseLines(text, source, delimiter), source);
  const mark = detectDecimalMark(entries, delimiter);
  const loads = new Map<string, number>();
  for (const { name, rate, place } of entries) {
    if (loads.has(name)) throw invalid(`${place}: ${name} is listed twice: keep one row for each partition`);
    const load = parseNumber(rate, mark);
    if (load > MAX_LOAD)
      throw invalid(`${place}: the rate ${rate} is above ${MAX_LOAD.toExponential()}: use a larger unit`);
    loads.set(name, load);
  }
  return loads;
}

/**
 * Parses the text as CSV with this delimiter.
 * @param sampled If given, only this many rows are read, and errors in them are ignored.
 */
function parseLines(text: string, source: string, delimiter: string, sampled?: number): Line[] {
  const lines: Line[] = [];
  try {
    parse(text, {
      delimiter,
      record_delimiter: ['\r\n', '\n', '\r'],
      trim: true,
      comment: '#',
      comment_no_infix: true,
      relax_column_count: true,
      relax_quotes: true,
      skip_records_with_empty_values: true,
      to: sampled ?? -1,
      on_record: (record: string[], { lines: line }) => {
        lines.push({ cells: record.map((cell) => cell.trim()), place: `${source}, line ${line}` });
        return record;
      },
    });
  } catch (error) {
    if (!(error instanceof CsvError)) throw error;
    if (sampled === undefined) throw invalid(`${source} is not valid CSV: ${error.message}`);
  }
  return lines;
}

function filled({ cells }: Line): number[] {
  return [...cells.keys()].filter((i) => cells[i] !== '');
}

function isData(line: Line): boolean {
  return filled(line).length >= 3 && line.cells.some((cell) => PARTITION.test(cell));
}

/**
 * Returns the partition and the rate of each data row. Rows above the header, or above the first row with
 * three cells, are skipped as a title.
 */
function extractEntries(lines: readonly Line[], source: string): Entry[] {
  const first = lines.find(isData);
  if (first === undefined)
    throw invalid(`${source} has no row with a topic, a partition and a rate, such as orders,0,1500`);
  const above = lines.slice(0, lines.indexOf(first));
  const header = above.findLast((line) => filled(line).length >= 3);
  const columns = (header && namedColumns(header)) ?? plainColumns(first);
  const rows = lines.slice(header === undefined ? above.length : above.indexOf(header) + 1);
  const headerText = header?.cells.join();
  return rows.flatMap(({ cells, place }) => {
    if (cells.join() === headerText) return [];
    const [topic = '', partition = '', rate = ''] = [columns.topic, columns.partition, columns.rate].map(
      (i) => cells[i],
    );
    if (cells.some((cell, i) => i >= columns.width && cell !== ''))
      throw invalid(`${place} has too many cells: put a rate with a comma in quotes`);
    const number = PARTITION.test(partition) ? Number(partition.replace(',', '.')) : NaN;
    if (topic === '' || !Number.isInteger(number))
      throw invalid(
        `${place}: ${quote(topic)} and ${quote(partition)} are not a topic and the number of a partition: correct or remove the row`,
      );
    return rate === '' ? [] : { name: nameOf({ topic, partition: number }), rate, place };
  });
}

/**
 * Finds the columns by their names in the header. Returns `null` if the header names no topic or no
 * partition.
 */
function namedColumns(header: Line): Columns | null {
  const named = (pattern: RegExp, among = filled(header)): number[] =>
    among.filter((i) => pattern.test(header.cells[i]!));
  const [topic] = named(/^topic(?:[\s_-]*name)?$/i);
  const [partition] = named(/^partition(?:[\s_-]*(?:id|number))?$/i);
  if (topic === undefined || partition === undefined) return null;
  const others = filled(header).filter((i) => i !== topic && i !== partition);
  const [rate, second] = others.length === 1 ? others : named(/^(?:rate|load)\b/i, others);
  if (rate === undefined || second !== undefined)
    throw invalid(`${header.place}: it is unclear which column has the rates: name exactly one "rate"`);
  return { topic, partition, rate, width: header.cells.length };
}

function plainColumns(first: Line): Columns {
  const [topic = 0, partition = 1, rate = 2, fourth] = filled(first);
  if (fourth === undefined) return { topic, partition, rate, width: rate + 1 };
  throw invalid(
    `${first.place} has more than three cells: add a header that names topic, partition and rate, and put a rate with a comma in quotes`,
  );
}

/**
 * Finds the decimal mark that fits all rates of the file. A rate such as `1,500` fits both marks, and is
 * accepted only if commas also separate the cells.
 */
function detectDecimalMark(entries: readonly Entry[], delimiter: string): Mark {
  const misfit = (mark: Mark): Entry | undefined =>
    entries.find(({ rate }) => Number.isNaN(parseNumber(rate, mark)));
  const bad = entries.find(
    ({ rate }) => Number.isNaN(parseNumber(rate, '.')) && Number.isNaN(parseNumber(rate, ',')),
  );
  if (bad !== undefined)
    throw invalid(`${bad.place}: the rate ${quote(bad.rate)} must be a number of 0 or more, without a unit`);
  const withComma = misfit('.');
  const withPoint = misfit(',');
  if (withComma !== undefined && withPoint !== undefined)
    throw invalid(
      `${withComma.place}: ${withComma.rate} has a decimal comma, but ${withPoint.rate} has a decimal point: use one of them`,
    );
  if (withComma !== undefined) return ',';
  const unclear = entries.find(({ rate }) => /[.,]/.test(rate));
  if (withPoint !== undefined || unclear === undefined || delimiter === ',') return '.';
  throw invalid(
    `${unclear.place}: ${unclear.rate} may be thousands or a fraction: save the rates without thousands separators, and with other than three decimals`,
  );
}

/** Parses a number with this decimal mark, or returns NaN. */
function parseNumber(text: string, mark: Mark): number {
  // Most rates are plain digits, and each rate is parsed several times.
  if (/^\d+$/.test(text)) return Number(text);
  const plain = text.replaceAll(/(?<=\d)[\s'’](?=\d{3})/g, '');
  if (!NUMBERS[mark].test(plain)) return NaN;
  return Number(plain.replaceAll(mark === '.' ? ',' : '.', '').replace(',', '.'));
}
