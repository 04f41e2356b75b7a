/* Leaves out the tables for unwinding. Removing them with objcopy would also remove the RELRO segment. */
SECTIONS { /DISCARD/ : { *(.eh_frame) } } INSERT AFTER .text;
