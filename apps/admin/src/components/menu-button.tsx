import Menu from '@mui/material/Menu';
import MenuItem from '@mui/material/MenuItem';
import { useState, type ReactElement, type ReactNode } from 'react';
import { Icon } from '../theme/icon.tsx';
import type { IconName } from '../theme/icons.ts';

export interface MenuAction {
  readonly label: string;
  readonly icon?: IconName;
  readonly isChosen?: boolean;
  readonly run: () => void;
}

interface MenuButtonProps {
  readonly label: string;
  /** Shown instead of the label, which then becomes the accessible name. */
  readonly children?: ReactNode;
  readonly icon?: IconName;
  readonly isDisabled?: boolean;
  readonly items: readonly MenuAction[];
}

export function MenuButton({
  label,
  children,
  icon,
  isDisabled = false,
  items,
}: MenuButtonProps): ReactElement {
  const [anchor, setAnchor] = useState<HTMLElement | null>(null);
  return (
    <>
      <button
        className="btn quiet sm"
        aria-haspopup="menu"
        aria-expanded={anchor !== null}
        aria-label={label}
        disabled={isDisabled}
        onClick={(event) => setAnchor(event.currentTarget)}
      >
        {icon !== undefined && <Icon name={icon} isSmall />}
        {children ?? label}
        {icon === undefined && <Icon name="down" isSmall />}
      </button>
      <Menu open={anchor !== null} anchorEl={anchor} onClose={() => setAnchor(null)}>
        {items.map((item) => (
          <MenuItem
            key={item.label}
            selected={item.isChosen === true}
            onClick={() => {
              setAnchor(null);
              item.run();
            }}
          >
            {item.icon !== undefined && <Icon name={item.icon} isSmall />}
            <bdi>{item.label}</bdi>
          </MenuItem>
        ))}
      </Menu>
    </>
  );
}
