/** Bounds the values of the label `namespace`. */
export const namespacesMax = 1000;

/** Stands for the namespaces beyond that number, and for those that do not exist. No namespace can have this name. */
export const otherNamespaces = '(other)';
