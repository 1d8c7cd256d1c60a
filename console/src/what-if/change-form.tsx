import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { Broker } from '../../../placement/model/index.ts';
import { isGone, nounsOf, servicesOf } from '../brokers/state.ts';
import { byFleet } from '../brokers/reads.ts';
import { ignoreSecondClick } from '../ui/clicks.ts';
import { compareNames, shortName } from '../ui/text.ts';
import { KINDS, sourceOf, type Field } from './changes.ts';

interface Props {
  readonly brokers: readonly Broker[];
  /** Gets the change as it stands in an address. */
  readonly onAdd: (source: string) => void;
}

export function ChangeForm({ brokers, onAdd }: Props): JSX.Element {
  const [key, setKey] = useState(nounsOf(brokers).one === 'worker' ? 'add-workers' : 'add');
  const serving = brokers.filter((broker) => !isGone(broker));
  const names: Names = {
    broker: serving.map(({ id }) => id).sort(compareNames),
    service: [...new Set(brokers.flatMap(servicesOf))].map(shortName).sort(compareNames),
    zone: [...new Set(serving.flatMap(({ zone }) => zone ?? []))].sort(compareNames),
  };
  const lacksNames = (fields: readonly Field[]): boolean =>
    fields.some(({ type }) => (type === 'zone' || type === 'service') && names[type].length === 0);
  const submit = (event: Event & { readonly currentTarget: HTMLFormElement }): void => {
    event.preventDefault();
    const values = new FormData(event.currentTarget).getAll('value') as string[];
    onAdd(sourceOf(key, values));
  };
  return (
    <form class="body row fields" onSubmit={submit}>
      <div>
        <label for="change">Change</label>
        <select id="change" value={key} onChange={({ currentTarget }) => setKey(currentTarget.value)}>
          {[...KINDS].map(([value, { title, fields }]) => (
            <option key={value} value={value} disabled={lacksNames(fields)}>
              {byFleet(title, title.replace('a broker', 'a worker'))}
            </option>
          ))}
        </select>
      </div>
      {KINDS.get(key)?.fields.map((field, i) => (
        <div key={`${key} ${field.label}`}>
          <label for={`value-${i}`}>
            {field.type === 'broker' ? byFleet(field.label, 'Worker') : field.label}
          </label>
          <Input id={`value-${i}`} field={field} names={names} />
        </div>
      ))}
      <button type="submit" class="primary" onClick={ignoreSecondClick}>
        Try it
      </button>
    </form>
  );
}

type Names = Readonly<Record<'broker' | 'service' | 'zone', readonly string[]>>;

function Input({
  id,
  field,
  names,
}: {
  readonly id: string;
  readonly field: Field;
  readonly names: Names;
}): JSX.Element {
  const options = (values: readonly string[]): JSX.Element[] =>
    values.map((value) => <option key={value}>{value}</option>);
  if (field.type === 'number')
    return (
      <input
        id={id}
        name="value"
        type="number"
        required
        min={field.min}
        max={field.max}
        defaultValue={field.usual}
      />
    );
  if (field.type === 'anyZone')
    return (
      <>
        <input
          id={id}
          name="value"
          list="zones"
          pattern=" *[\w.\-]* *"
          title="letters, digits, . _ -"
          placeholder="none"
        />
        <datalist id="zones">{options(names.zone)}</datalist>
      </>
    );
  return (
    <select id={id} name="value" required>
      {options(field.type === 'choice' ? field.choices : names[field.type])}
    </select>
  );
}
