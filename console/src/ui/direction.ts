/** Text from right to left, with the numbers and marks that belong to it. */
const RIGHT_TO_LEFT = /([\u0590-\u08ff](?:[\u0590-\u08ff\d\s!?.,-]*[\u0590-\u08ff\d!?.])?)/;

/** Splits a text so that every second part runs from right to left. */
export function splitByDirection(text: string): string[] {
  return text.split(RIGHT_TO_LEFT);
}
