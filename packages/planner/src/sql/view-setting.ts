/** The `current_setting` of a view that lends its owner's privileges. It does not see what a browser has set. */
export const viewSettingFunction = 'current_setting:view';
