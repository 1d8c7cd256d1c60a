// Masks the secrets of a program in the texts that its brokers and workers send. Every viewer can read those texts, and
// some are stored for good, so a rule rather masks too much than too little. A secret may be cut short.
import { createHash } from 'node:crypto';

/** No more of a text is read, which bounds the time of the patterns. It is far more than anybody shows. */
const MOST_CHARS = 2_048;
/** A shorter key counts only as a whole word, because it may be a part of any word or number. */
const DISTINCT_KEY_CHARS = 8;

const NAME = String.raw`(?:pass(?:word|wd|phrase)|pwd|secret(?:[-_]key[-_]base)?|token|credentials?|signature|session[-_]?id|(?:api|access|account|private|secret|signing|encryption)[-_]?key|(?<![a-z])(?:pass|auth|sig))`;
/** A value in quotes, which are escaped if the text quotes JSON, or in braces. */
const ENCLOSED = String.raw`\\".*?(?:\\"|$)|"(?:\\.|[^"\\])*"?|'(?:\\.|[^'\\])*'?|\{[^}]*\}?|\[redacted\]`;
/** A bare value ends at a space or at the next pair, since a password may contain any sign. */
const VALUE = String.raw`(?:${ENCLOSED}|\S+?(?=[&;,][\w.-]+=|\s|$))`;
const IS = String.raw`(?:\\?["'])? *(?:=>|[=:]) *`;

/** Each pattern matches a secret. Its first group is the text before the secret, which stays. */
const CREDENTIALS: readonly RegExp[] = [
  /()-----BEGIN [A-Z ]*PRIVATE KEY[^]*?(?:-----END [A-Z ]*-----|$)/g,
  /()(?<![\w-])eyJ[\w-]+\.[\w.-]+/g,
  /(evk_[0-9a-f]{16}_)[\w-]+/g,
  // The user of a URL may be a token, and its password may contain `/` and `@`.
  /(:\/\/)(?:[^\s/:]*:\S*(?=@)|[^\s/]+(?=@)|[^\s/:@[]*:(?!\d+\b)[^\s@]*…$)/g,
  // Some drivers take `user:password@host`. The ids of shards and limited roles have that form too.
  /(^|[\s"'(=])(?!stream:|cache:|broker:)[\w.-]+:(?!\/\/)\S+(?=@)/g,
  new RegExp(String.raw`((?:authorization|cookie)${IS})(?:${ENCLOSED}|.+)`, 'gi'),
  /(\b[Bb]earer +|\bBasic +(?![A-Z]?[a-z]+\b))[\w.~+/=-]+/g,
  // Between semicolons, a password may contain spaces.
  new RegExp(String.raw`(;[\w ]{0,32}${NAME}=)(?:${ENCLOSED}|[^;\n]+)`, 'gi'),
  new RegExp(String.raw`(${NAME}${IS}|[?&](?:key|code)=|--[a-z-]{0,32}${NAME} +)${VALUE}`, 'gi'),
  new RegExp(String.raw`([a-z](?:Pass|Auth)${IS})${VALUE}`, 'g'),
  new RegExp(String.raw`((?:password|identified by) +)(?=['"])(?:${ENCLOSED})`, 'gi'),
  // Node quotes the arguments of a child process, and any of them may be a password.
  /(Command failed: \S+ ).+/g,
];

/** A key beside its hash, as the messages for a worker's own log have it. */
const KEY_AND_HASH = /"(?:\\.|[^"\\])*" (#[0-9a-f]{8})\b/g;
const LONG_WORD = /(?<![\w+/#])[a-z\d+/]{22,}==?(?![\w"'][\w:])|(?<![\w+#-])[\w+-]{16,}/gi;
const UUID = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/i;
const SYLLABLE = /[A-Z]?[a-z]+|[A-Z]+|\d+/g;

/** Returns the name by which the nodes know a key: `#` and the first eight hex digits of its SHA-256. */
export function hashOfKey(key: string): string {
  return `#${createHash('sha256').update(key).digest('hex').slice(0, 8)}`;
}

/** Returns the beginning of a text, with `[redacted]` for passwords, tokens and private keys. */
export function withoutCredentials(text: string): string {
  const start = text.length > MOST_CHARS ? `${text.slice(0, MOST_CHARS)}…` : text;
  return CREDENTIALS.reduce((masked, pattern) => masked.replace(pattern, '$1[redacted]'), start);
}

/**
 * Like `withoutCredentials`, and also puts hashes in place of keys. An error may quote any key, and a key that is a
 * secret is long and random. So every word of that kind counts as a key.
 *
 * @param key The key that the text is about, if that is known.
 */
export function withoutData(text: string, key = ''): string {
  // Credentials come first. Otherwise a caller could choose the key `password`, and so hide a pair from its pattern.
  const masked = withoutCredentials(text).replace(KEY_AND_HASH, '$1');
  return (key === '' ? masked : masked.replace(spellingsOf(key), hashOfKey(key))).replace(
    LONG_WORD,
    (word) => (looksRandom(word) ? hashOfKey(word) : word),
  );
}

/** Matches a key as it is, and as JSON or a URL has it. */
function spellingsOf(key: string): RegExp {
  const start = key.slice(0, MOST_CHARS / 4);
  // The detour through bytes replaces half of a surrogate pair, which `encodeURIComponent` refuses.
  const inUrl = encodeURIComponent(Buffer.from(start).toString());
  const any = [inUrl, JSON.stringify(start).slice(1, -1), start, withoutCredentials(start)]
    .map((spelling) => RegExp.escape(spelling))
    .join('|');
  if (key.length < DISTINCT_KEY_CHARS)
    return new RegExp(`(?<![a-zA-Z\\d]|\\d\\.)(?:${any})(?![a-zA-Z\\d]|\\.\\d)`, 'g');
  return new RegExp(start === key ? any : `(?:${any}).*`, 'g');
}

/** Whether a word switches between small letters, capitals and digits more often than a name does. */
function looksRandom(word: string): boolean {
  const syllablesOf = (text: string): number => text.match(SYLLABLE)?.length ?? 0;
  if (UUID.test(word)) return true;
  if (/[a-z]/.test(word) && /[A-Z]/.test(word) && syllablesOf(word) * 3 >= word.length) return true;
  return word.split(/[_+-]/).some((part) => part.length >= 16 && (part.match(/\d+/g)?.length ?? 0) >= 3);
}
