/** The version of ThemisDB. A test checks that every package has the same one. */
export const version = '0.2.0';
