import type { ReactElement } from 'react';
import { Icon } from '../../theme/icon.tsx';
import { Copyable } from '../../components/copyable.tsx';
import { download } from '../../lib/download.ts';
import { Facts } from '../../components/facts.tsx';
import { Loaded, Pane } from '../../components/pane.tsx';
import { Empty } from '../../components/states.tsx';
import { Status } from '../../components/status.tsx';
import { Table } from '../../components/table.tsx';
import {
  byExpiry,
  daysLeft,
  holderOf,
  soonDays,
  useCertificates,
  type Certificate,
  type WithCertificates,
} from '../../server/certificates.ts';
import { shellWord } from '../../server/requests.ts';
import { pathTo, useAddress } from '../../routing/address.ts';
import { useRowKeys } from '../../shell/keys.ts';
import { Link } from '../../routing/link.tsx';
import { Page } from '../../shell/page.tsx';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { ExpiryLine } from './expiry-line.tsx';
import { Revocations, RevokeButton } from './revocations.tsx';
import { words } from './texts.ts';

const looks = {
  root: { icon: 'certificate', depth: 0 },
  authority: { icon: 'certificate', depth: 1 },
  node: { icon: 'node', depth: 2 },
  operator: { icon: 'users', depth: 2 },
  user: { icon: 'query', depth: 2 },
} as const;

export function CertificatesPage(): ReactElement {
  const text = useWords(words);
  const response = useCertificates();
  return (
    <Page title={text.title} keys={[['J K', text.row]]}>
      <Loaded query={response}>
        {({ certificates }) =>
          certificates.length === 0 ? (
            <Empty title={text.none} why={text.noneWhy}>
              <Copyable text={'npx themisdb secure\nnpx themisdb start --certs themis/node1'} />
            </Empty>
          ) : (
            <>
              <ExpiryLine certificates={certificates} />
              <Tree certificates={certificates} />
              <Revocations />
            </>
          )
        }
      </Loaded>
    </Page>
  );
}

function Tree({ certificates }: WithCertificates): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const [, serial] = useAddress().parts;
  const chosen =
    certificates.find((one) => one.serial_number === serial) ?? byExpiry(certificates)[0];
  const placeOf = (one: Certificate): string => pathTo(['certificates', one.serial_number]);
  useRowKeys(certificates, chosen, placeOf);
  const name = (one: Certificate): ReactElement => (
    <Link
      className="row plain-link m"
      style={{ marginLeft: 20 * looks[one.kind].depth }}
      href={placeOf(one)}
    >
      <Icon name={looks[one.kind].icon} isSmall className="dim" />
      {holderOf(one)}
    </Link>
  );
  return (
    <div className="panes with-details">
      <Pane isFlush title={text.all} count={certificates.length}>
        <Table
          label={text.all}
          rows={certificates}
          keyOf={(one) => one.serial_number}
          chosen={chosen?.serial_number}
          columns={[
            { title: text.name, cell: name },
            {
              title: text.may,
              className: 'hide-s',
              cell: (one) => one.capabilities?.join(', ') ?? text.purposes[one.kind],
            },
            {
              title: text.serial,
              className: 'dim hide-m',
              cell: (one) => <code>{one.serial_number.slice(0, 8)}…</code>,
            },
            { title: text.expires, cell: (one) => format.date(new Date(one.expires)) },
            { title: text.state, cell: (one) => <Validity certificate={one} /> },
          ]}
        />
      </Pane>
      {chosen !== undefined && <Details certificate={chosen} />}
    </div>
  );
}

function Validity({ certificate }: { readonly certificate: Certificate }): ReactElement {
  const text = useWords(words);
  const days = daysLeft(certificate);
  if (certificate.is_revoked) return <Status state="off">{text.revoked}</Status>;
  if (days < 0) return <Status state="broken">{text.expired}</Status>;
  if (days < soonDays) return <Status state="attention">{text.left(Math.floor(days))}</Status>;
  return <Status state="fine">{text.valid}</Status>;
}

function Details({ certificate }: { readonly certificate: Certificate }): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  // `themisdb secure` names its folder after the cluster.
  const { cluster = 'themis', kind, name, pem, capabilities } = certificate;
  const holder = holderOf(certificate);
  const isIssuer = kind === 'root' || kind === 'authority';
  const limits =
    capabilities === undefined ? '' : ` --capabilities ${shellWord(capabilities.join())}`;
  const renewal = kind === 'node' ? '--renew' : `--${kind} ${name}${limits}`;
  return (
    <Pane
      title={holder}
      actions={
        <button
          className="btn quiet sm ic"
          aria-label={text.download}
          title={text.download}
          onClick={() => download(new Blob([pem]), `${holder}.crt`)}
        >
          <Icon name="download" isSmall />
        </button>
      }
    >
      <div className="stack">
        <p className="dim">{isIssuer ? text.trust : text.renew}</p>
        {!isIssuer && <Copyable text={`npx themisdb secure --in ${cluster} ${renewal}`} />}
        <Facts
          facts={[
            [text.expires, format.dateTime(new Date(certificate.expires))],
            [text.names, certificate.alternative_names.join(', ')],
            [text.serial, certificate.serial_number],
            ['SHA-256', certificate.sha256],
          ]}
        />
        {!isIssuer && !certificate.is_revoked && <RevokeButton certificate={certificate} />}
      </div>
    </Pane>
  );
}
