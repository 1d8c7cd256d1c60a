// Refuses each setting about security that the connection has not used.
import type { Properties } from './properties.ts';
import { SECURITY } from './syntax.ts';

/** The settings that cannot change whom the client trusts, or as whom it logs in. */
const HARMLESS = [
  // These only say how to use something else, which is itself used or refused.
  /^ssl\.(?:(?:key|trust)store\.(?:type|password)|key\.password|protocol|enabled\.protocols|endpoint\.identification\.algorithm)$/,
  /^(?:enable\.ssl\.certificate\.verification|sasl\.kerberos\.(?:service\.name|min\.time\.before\.relogin)|sasl\.oauthbearer\.\w+\.claim\.name)$/,
  // These tune the timing of a login.
  /^sasl\.login\.(?:refresh|retry|connect|read)\.[\w.]+$/,
  // Only brokers read these, and operators often copy them along.
  /^(?:ssl\.client\.auth|sasl\.enabled\.mechanisms|\w+(?:\.mechanism)?\.inter\.broker\.protocol)$/,
  /^sasl\.oauthbearer\.(?:jwks|expected|clock)\.[\w.]+$/,
];
/** The settings that are harmless with their default value. */
const HARMLESS_VALUES: Readonly<Record<string, RegExp>> = {
  'enable.sasl.oauthbearer.unsecure.jwt': /^false$/i,
  'sasl.mechanism': /^GSSAPI$/,
};
/** The settings that load Java code, or that restrict TLS in ways which are not translated. */
const NEEDS_JAVA =
  /^(?:(?:sasl|ssl)\.[\w.]+\.class|security\.providers|ssl\.(?:provider|cipher\.suites|secure\.random\.implementation)|sasl\.oauthbearer\.assertion\.[\w.]+)$/;

/** @throws EvenkeelError `invalid_argument` */
export function refuseUnused(properties: Properties, protocol: string): void {
  // Without a protocol, any such setting shows that the user expects more than plain text.
  const isPlainByDefault = !properties.get('security.protocol');
  const prefixed = properties.unread.find((each) => isPlainByDefault && each.endsWith('.security.protocol'));
  if (prefixed !== undefined)
    throw properties.error(prefixed, 'has no effect with its prefix. Add security.protocol');
  const isHarmless = (each: string): boolean =>
    HARMLESS_VALUES[each]?.test(properties.get(each) ?? '') ??
    (HARMLESS.some((kind) => kind.test(each)) &&
      !(isPlainByDefault && /^(?:enable\.)?ssl\.(?!protocol$)/.test(each)));
  const key = properties.unread.find((each) => SECURITY.test(each) && !isHarmless(each));
  if (key === undefined) return;
  const layer = /^(?:enable\.)?(ssl|sasl)\./.exec(key)?.[1]!.toUpperCase();
  // Without the equals sign, a name may have taken in its value.
  const [name = key] = /^\W*[\w.-]+/.exec(key) ?? [];
  if (layer !== undefined && !protocol.includes(layer))
    throw properties.error(
      name,
      `has no effect, since security.protocol ${properties.get('security.protocol') ? 'is' : 'defaults to'} ${protocol}. Choose a protocol with ${layer}, or remove the setting`,
    );
  if (properties.dialect === 'Java' && NEEDS_JAVA.test(key)) throw properties.needsTools(key, 'is set');
  throw properties.error(
    name,
    'would have no effect: evenkeel does not know it, or the other settings leave no use for it. Correct or remove it',
  );
}
