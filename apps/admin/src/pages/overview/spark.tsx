import type { ReactElement } from 'react';

const seen = 180;

/** A sparkline of recent values, with its baseline at zero. */
export function Spark({ values }: { readonly values: readonly number[] }): ReactElement {
  const last = values.slice(-seen);
  const max = Math.max(...last, Number.MIN_VALUE);
  const step = 100 / Math.max(1, last.length - 1);
  const points = last.map(
    (value, i) => `${(i * step).toFixed(2)} ${(95 - (90 * value) / max).toFixed(1)}`,
  );
  return (
    <svg className="spark" viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
      {points.length > 1 && <path d={`M${points.join('L')}`} />}
    </svg>
  );
}
