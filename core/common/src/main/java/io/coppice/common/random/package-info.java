/** Random numbers from a seed. They are the same on every machine, so runs can be replayed. */
package io.coppice.common.random;
