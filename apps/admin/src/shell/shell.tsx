import { lazy, Suspense, useEffect, type ComponentType, type ReactElement } from 'react';
import type { PageEntry } from '../page-entry.ts';
import { pages } from '../pages.ts';
import { Toasts } from '../parts/toast.tsx';
import { useStore } from '../parts/store.ts';
import { unsignedOrder } from '../server/orders.ts';
import { needsSignIn } from '../server/requests.ts';
import { caller } from '../server/session.ts';
import { useWords } from '../words/language.ts';
import { useAddress } from './address.ts';
import { Crashed } from './crashed.tsx';
import { KeyHelp } from './key-help.tsx';
import { listenForKeys } from './keys.ts';
import { Navigation, TabBar } from './navigation.tsx';
import { NotFound } from './not-found.tsx';
import { Page } from './page.tsx';
import { Palette } from './palette.tsx';
import { isFolded } from './preferences.ts';
import { SignDialog } from './sign-dialog.tsx';
import { SignIn } from './sign-in.tsx';

const components = new Map<PageEntry, ComponentType>(
  pages.map((page) => [page, lazy(async () => ({ default: await page.load() }))]),
);

export function Shell(): ReactElement {
  const isStranger = useStore(caller)?.type === 'stranger';
  const isAsked = useStore(needsSignIn);
  return (
    <>
      {!isStranger && <Console />}
      {isAsked && <SignIn />}
    </>
  );
}

/** Navigation and the page; menus and dialogs lie above. */
function Console(): ReactElement {
  const { parts } = useAddress();
  const page = pages.find(({ path }) => path === (parts[0] ?? ''));
  const Component = page === undefined ? NotFound : components.get(page)!;
  useEffect(listenForKeys, []);
  const order = useStore(unsignedOrder);
  return (
    <div className={`app ${useStore(isFolded) ? 'rail' : ''}`}>
      <a className="skip" href="#main">
        {useWords({ en: 'Skip to the page', de: 'Zum Inhalt' })}
      </a>
      <Navigation current={page} />
      <Crashed key={page?.path}>
        <Suspense fallback={<Opening page={page} />}>
          <Component />
        </Suspense>
      </Crashed>
      <TabBar current={page} />
      <Palette />
      <KeyHelp />
      {order !== undefined && <SignDialog order={order} />}
      <Toasts />
    </div>
  );
}

function Opening({ page }: { readonly page: PageEntry | undefined }): ReactElement {
  return <Page title={useWords(page?.name ?? { en: '', de: '' })}>{null}</Page>;
}
