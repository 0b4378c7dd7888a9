/** Checks, files and texts that all modules share. It knows nothing about learning or runs. */
package io.coppice.common;
