import { similar } from '../text/similar.ts';

const PREFIX = 'EVENKEEL_';
/** Matches the variables that Kubernetes sets for every service whose name begins with `evenkeel`. */
const SERVICE_LINK = /_(?:SERVICE_HOST|SERVICE_PORT(?:_\w+)?|PORT|PORT_\d+_\w+)$/;

/** A variable of the environment that looks like ours, but that nothing reads. */
export interface UnknownVariable {
  readonly name: string;
  /** The known names that it may be a mistake for. */
  readonly meant: readonly string[];
}

export function unknownVariables(
  env: Readonly<Record<string, string | undefined>>,
  known: readonly string[],
): UnknownVariable[] {
  const endings = known.map((name) => name.slice(PREFIX.length));
  return Object.keys(env)
    .filter((name) => name.toUpperCase().startsWith(PREFIX))
    .filter((name) => !known.includes(name) && !SERVICE_LINK.test(name))
    .map((name) => {
      const ending = name.slice(PREFIX.length).toUpperCase();
      const near = similar(ending, endings);
      const meant = near.length > 0 ? near : endings.filter((each) => ending.startsWith(`${each}_`));
      return { name, meant: meant.map((each) => PREFIX + each) };
    });
}
