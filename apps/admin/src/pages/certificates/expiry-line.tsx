import type { ReactElement } from 'react';
import { Headline } from '../../components/pane.tsx';
import {
  byExpiry,
  daysLeft,
  holderOf,
  soonDays,
  type WithCertificates,
} from '../../server/certificates.ts';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { words } from './texts.ts';
import './expiry-line.css';

/** Shows certificate expiry as a sentence and on a timeline. The table below has the same dates. */
export function ExpiryLine({ certificates }: WithCertificates): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const ordered = byExpiry(certificates);
  const next = ordered[0] ?? certificates[0]!;
  const spanDays = daysLeft(next) < 80 ? 90 : 420;
  const placeOf = (days: number): string => `${(100 * Math.max(0, days)) / spanDays}%`;
  // Certificates whose expiry dates are too close together for separate labels share one mark.
  const marks: { days: number; names: string[] }[] = [];
  for (const certificate of ordered.filter((one) => daysLeft(one) < spanDays)) {
    const days = daysLeft(certificate);
    if (days - (marks.at(-1)?.days ?? -Infinity) > spanDays / 10) marks.push({ days, names: [] });
    marks.at(-1)!.names.push(holderOf(certificate));
  }
  return (
    <>
      <Headline
        sentence={
          daysLeft(next) < 0
            ? text.over(holderOf(next))
            : text.next(holderOf(next), format.ago(new Date(next.expires)))
        }
        detail={text.known}
      />
      <div className="sect hide-s" aria-hidden>
        <div className="expiry-line">
          <i style={{ width: placeOf(soonDays) }} />
          {marks.map(({ days, names }) => (
            <b
              key={names[0]}
              className={days < soonDays ? 'warn' : 'dim'}
              style={{ left: placeOf(days) }}
              title={names.join(', ')}
            >
              {names[0]}
              {names.length > 1 && ` +${names.length - 1}`}
            </b>
          ))}
          {[0, 1, 2, 3].map((third) => (
            <span key={third} className="cap">
              {third === 0 ? text.today : text.inDays((third * spanDays) / 3)}
            </span>
          ))}
        </div>
      </div>
    </>
  );
}
