import type { ReactElement } from 'react';
import { Select, TextInput } from '../../components/inputs.tsx';
import { useWords } from '../../i18n/language.ts';
import { words } from './texts.ts';

export interface VectorShape {
  readonly dimension: number;
  readonly metric: string;
}

export const blankVector: VectorShape = { dimension: 0, metric: 'cosine' };

interface VectorInputsProps {
  readonly value: VectorShape;
  readonly onChange: (value: VectorShape) => void;
}

export function VectorInputs({ value, onChange }: VectorInputsProps): ReactElement {
  const text = useWords(words);
  return (
    <div className="input-row">
      <TextInput
        label={text.dimension}
        type="number"
        min={1}
        required
        value={String(value.dimension || '')}
        onChange={(typed) => onChange({ ...value, dimension: Number(typed) })}
      />
      <Select
        label={text.metric}
        options={['cosine', 'l2', 'innerProduct']}
        value={value.metric}
        onChange={(metric) => onChange({ ...value, metric })}
      />
    </div>
  );
}
