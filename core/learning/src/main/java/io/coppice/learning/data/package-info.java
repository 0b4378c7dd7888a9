/**
 * Reads tables, images and arrays, and turns them into a run's inputs. It also knows which samples
 * belong to one person.
 */
package io.coppice.learning.data;
