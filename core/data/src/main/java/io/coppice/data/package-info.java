/**
 * Data sets, and how a run turns them into inputs. It knows which samples belong to one person, but
 * no file format.
 */
package io.coppice.data;
