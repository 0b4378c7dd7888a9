/** Divides a data set among agents. Samples that belong together stay together. */
package io.coppice.data.partition;
