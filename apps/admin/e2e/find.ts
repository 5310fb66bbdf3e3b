import type { Locator, Page } from 'playwright-core';

type Scope = Page | Locator;

/** Finds a button by its accessible name, which is how the tests locate all controls. */
export function button(scope: Scope, name: string | RegExp): Locator {
  return scope.getByRole('button', { name, exact: true });
}

export function link(scope: Scope, name: string | RegExp): Locator {
  return scope.getByRole('link', { name, exact: true });
}

export function field(scope: Scope, label: string | RegExp): Locator {
  return scope.getByLabel(label, { exact: true });
}

export function see(scope: Scope, text: string | RegExp): Promise<void> {
  return scope.getByText(text).filter({ visible: true }).first().waitFor();
}

export function queryPath(text: string): string {
  return `/query?${new URLSearchParams({ namespace: 'demo', text })}`;
}
