/** The child process of the Python package: the script trains, and this side keeps the secrets. */
package io.coppice.partner.python;
