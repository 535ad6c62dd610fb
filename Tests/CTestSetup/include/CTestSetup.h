// This module declares nothing: its code runs when the test program starts.
