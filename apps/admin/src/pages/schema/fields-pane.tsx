import type { CollectionBody } from '@themisdb/protocol';
import type { ReactElement } from 'react';
import { Icon } from '../../theme/icon.tsx';
import { Failure, Loading } from '../../components/states.tsx';
import type { Field } from '../../server/fields-of.ts';
import { useFields } from '../../server/fields.ts';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { ruleOf } from './rule.ts';
import { words } from './texts.ts';

interface FieldsPaneProps {
  readonly collection: CollectionBody;
  readonly onRule: (rule: object) => void;
}

export function FieldsPane({ collection, onRule }: FieldsPaneProps): ReactElement {
  const text = useWords(words);
  const { data, error, refetch } = useFields(collection.namespace, collection.name);
  return (
    <section className="pane flush">
      <div className="ph">
        <h2>{text.fields}</h2>
        <span className="cap">{text.sample}</span>
        {data !== undefined && data.length > 0 && (
          <div className="end">
            <button className="btn quiet sm" onClick={() => onRule(ruleOf(data))}>
              {text.makeRule}
            </button>
          </div>
        )}
      </div>
      {data === undefined &&
        (error === null ? <Loading /> : <Failure error={error} onRetry={refetch} />)}
      {data?.length === 0 && <p className="pane dim">{text.noFields}</p>}
      {data !== undefined && data.length > 0 && (
        <div className="tw" tabIndex={0} role="region" aria-label={text.fields}>
          <table>
            <thead>
              <tr>
                <th>{text.field}</th>
                <th>{text.type}</th>
                <th>{text.present}</th>
                <th className="hide-s">{text.examples}</th>
                <th>{text.indexes}</th>
              </tr>
            </thead>
            <tbody>
              {data.map((field) => (
                <FieldRow key={field.name} field={field} collection={collection} />
              ))}
            </tbody>
          </table>
        </div>
      )}
    </section>
  );
}

interface FieldRowProps {
  readonly field: Field;
  readonly collection: CollectionBody;
}

function FieldRow({ field, collection }: FieldRowProps): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const { name, type, others, present, examples } = field;
  return (
    <tr>
      <td className="mono m cut fn">
        <bdi>{name}</bdi>
      </td>
      <td>
        {type}{' '}
        {others.length > 0 && (
          <span className="dim">
            {text.or} {others.join(', ')}
          </span>
        )}
      </td>
      <td>
        <div className="row">
          <div className="meter n">
            <i style={{ width: `${100 * present}%` }} />
          </div>
          <span className="dim nw">{format.number(100 * present)} %</span>
        </div>
      </td>
      <td className="cut ex hide-s">
        <bdi>{examples.join(' · ')}</bdi>
      </td>
      <td>
        {collection.indexes
          .filter(({ fields }) => fields.includes(name))
          .map((index) => (
            <span key={index.id} className="tag">
              <Icon name="bolt" />
              {index.sqlName ?? index.name}
            </span>
          ))}
      </td>
    </tr>
  );
}
