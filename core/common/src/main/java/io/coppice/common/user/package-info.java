/** Errors that the user can fix. The name of this package is part of the stable API. */
package io.coppice.common.user;
